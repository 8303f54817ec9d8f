namespace Milena.Schemas;

/// <summary>A CEL condition that the text of a schema attaches to a record or a field.</summary>
internal sealed record FieldRule(string? Name, string? Doc, string? Expr);
