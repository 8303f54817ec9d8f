namespace Milena.WebConsole.Components.Pages.Groups;

/// <summary>Where a group has its page. Ids may hold any character.</summary>
internal static class GroupAddress
{
    public static string Of(string group) => $"group?id={Uri.EscapeDataString(group)}";
}
