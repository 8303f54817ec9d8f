using System.Text;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace Milena.Cli.Tables;

/// <summary>Measures and wraps text without control characters, in the columns of a terminal.</summary>
internal static class TextWidth
{
    /// <remarks>Most cells are ASCII, and need neither the library's time nor its assemblies.</remarks>
    public static int Of(string text) => Ascii.IsValid(text) ? text.Length : MeasureUnicode(text);

    /// <summary>Splits a text into parts no wider than a column, never within a character.</summary>
    public static List<string> Wrap(string text, int width) => Of(text) <= width ? [text] : Fold(text, width);

    private static int MeasureUnicode(string text) => text.GetCellWidth();

    private static List<string> Fold(string text, int width)
    {
        var parts = Segment.SplitOverflow(new Segment(text), Overflow.Fold, Math.Max(width, 1));
        return [.. parts.Select(part => part.Text).Where(part => part.Length > 0).DefaultIfEmpty("")];
    }
}
