namespace Milena.WebConsole.Components.Pages.Overview;

/// <summary>Something that is wrong, and where it can be put right.</summary>
/// <param name="Text">What is wrong.</param>
/// <param name="Remedy">What can be done.</param>
/// <param name="Address">The page that shows the cause.</param>
/// <param name="IsError">Whether something has stopped. Otherwise it continues with less safety.</param>
internal sealed record OverviewAlert(string Text, string Remedy, string Address, bool IsError = true);
