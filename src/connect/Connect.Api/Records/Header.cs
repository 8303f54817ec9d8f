namespace Milena.Connect.Api;

/// <summary>A header of a record, whose name may stand there several times.</summary>
/// <param name="Schema">Null where none is known.</param>
public sealed record Header(string Name, Schema? Schema, object? Value);
