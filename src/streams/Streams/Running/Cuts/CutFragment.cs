using System.Globalization;
using System.Text;

namespace Milena.Streams;

/// <summary>The part of a <see cref="ResultCut"/>'s text that the metadata of one offset holds.</summary>
/// <remarks>The entry in the metadata is <c>cut=NUMBER@START@TEXT</c>.</remarks>
/// <param name="Start">The position of the fragment in the cut's text.</param>
internal sealed record CutFragment(long Number, int Start, string Text)
{
    private const string Prefix = "cut=";

    /// <returns>Null if the metadata has no fragment.</returns>
    public static CutFragment? Read(string metadata)
    {
        var entry = Array.Find(metadata.Split(' '), part => part.StartsWith(Prefix, StringComparison.Ordinal));
        if (entry?[Prefix.Length..].Split('@') is not [var numberText, var startText, var text]
            || !long.TryParse(numberText, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            || !int.TryParse(startText, NumberStyles.None, CultureInfo.InvariantCulture, out var start))
        {
            return null;
        }

        return new CutFragment(number, start, text);
    }

    /// <summary>Joins the fragments of one cut, up to the first gap. Those of different commits may overlap.</summary>
    public static string Join(IEnumerable<CutFragment> fragments)
    {
        var text = new StringBuilder();
        foreach (var fragment in fragments.OrderBy(fragment => fragment.Start))
        {
            var overlap = text.Length - fragment.Start;
            if (overlap >= 0 && overlap < fragment.Text.Length)
            {
                text.Append(fragment.Text.AsSpan(overlap));
            }
        }

        return text.ToString();
    }

    /// <summary>Takes as much of a cut's text as fits behind some metadata. That may be nothing.</summary>
    public static CutFragment Fit(long number, string text, int start, string metadata)
    {
        var empty = new CutFragment(number, start, "");
        var freeLength = TaskTimes.MaxLength - empty.AppendTo(metadata).Length;
        return empty with { Text = text.Substring(start, Math.Clamp(freeLength, 0, text.Length - start)) };
    }

    public string AppendTo(string metadata) =>
        string.Create(CultureInfo.InvariantCulture, $"{metadata} {Prefix}{Number}@{Start}@{Text}");
}
