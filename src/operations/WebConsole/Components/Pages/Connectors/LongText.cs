using Milena.WebConsole.Components.Shared;
using Milena.WebConsole.Texts;

namespace Milena.WebConsole.Components.Pages.Connectors;

/// <summary>Shortens text that may be very long, and notes its full length.</summary>
internal static class LongText
{
    public static string Cut(string? text, int max)
    {
        if (text is null || text.Length <= max)
        {
            return text ?? "";
        }

        var start = Operations.Records.Texts.Cut(text, max);
        return string.Format(null, ConnectorTexts.Cut, start, Amounts.Count(text.Length));
    }
}
