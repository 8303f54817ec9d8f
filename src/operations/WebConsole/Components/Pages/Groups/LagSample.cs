namespace Milena.WebConsole.Components.Pages.Groups;

/// <summary>How many records a group had not read at a moment.</summary>
public readonly record struct LagSample(DateTimeOffset Time, long Records);
