namespace Milena.Sql.Views;

/// <summary>What a materialized view was created from.</summary>
/// <param name="Text">Its SELECT, as it was written.</param>
internal sealed record ViewDefinition(string Text);
