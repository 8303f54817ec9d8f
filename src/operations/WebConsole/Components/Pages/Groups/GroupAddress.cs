namespace Milena.WebConsole.Components.Pages.Groups;

/// <summary>Builds the URL of a group's page. The id is escaped, as it may contain any character.</summary>
internal static class GroupAddress
{
    public static string Of(string group) => $"group?id={Uri.EscapeDataString(group)}";
}
