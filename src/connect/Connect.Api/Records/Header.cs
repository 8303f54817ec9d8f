namespace Milena.Connect.Api;

/// <summary>A header of a record. Several headers may have the same name.</summary>
/// <param name="Schema">Null where none is known.</param>
public sealed record Header(string Name, Schema? Schema, object? Value);
