using System.Globalization;
using System.Text;

namespace Milena.Sql.Functions;

/// <summary>Functions that mask the characters of a string.</summary>
internal static class MaskFunctions
{
    private const string Rule =
        " Upper case becomes X, lower case x, a digit n and all else -, unless other characters are given; null leaves characters of a "
            + "kind as they are.";

    private static readonly object?[] Usual = ["X", "x", "n", "-"];

    public static void AddTo(FunctionCatalog catalog)
    {
        catalog.Define("MASK", "Hides a text." + Rule)
            .Form("text STRING -> STRING", arguments => Mask((string)arguments[0]!, 0, int.MaxValue, Usual))
            .Form(
                "text STRING, upper STRING, lower STRING, digit STRING, other STRING -> STRING",
                arguments => arguments[0] is string text ? Mask(text, 0, int.MaxValue, arguments[1..]) : null,
                takesNull: true);
        Add(catalog, "MASK_LEFT", "Hides the first characters of a text.", (_, count) => (0, count));
        Add(catalog, "MASK_RIGHT", "Hides the last characters of a text.", (length, count) => (length - count, length));
        Add(catalog, "MASK_KEEP_LEFT", "Hides all but the first characters of a text.", (length, count) => (count, length));
        Add(catalog, "MASK_KEEP_RIGHT", "Hides all but the last characters of a text.", (length, count) => (0, length - count));
    }

    /// <param name="range">Takes the length of the string and the count, and returns the range to mask.</param>
    private static void Add(FunctionCatalog catalog, string name, string description, Func<int, int, (int From, int To)> range)
    {
        string? Apply(object?[] arguments, object?[] masks)
        {
            if (arguments[0] is not string text || arguments[1] is not int count)
            {
                return null;
            }

            var (from, to) = range(
                text.Length,
                count >= 0
                    ? Math.Min(count, text.Length)
                    : throw new ArgumentException($"{name} needs a number of characters that is not negative."));
            return Mask(text, from, to, masks);
        }

        catalog.Define(name, description + Rule)
            .Form("text STRING, count INTEGER -> STRING", arguments => Apply(arguments, Usual))
            .Form(
                "text STRING, count INTEGER, upper STRING, lower STRING, digit STRING, other STRING -> STRING",
                arguments => Apply(arguments, arguments[2..]),
                takesNull: true);
    }

    private static string Mask(string text, int from, int to, object?[] masks)
    {
        if (masks.OfType<string>().FirstOrDefault(mask => mask.Length != 1) is { } wrong)
        {
            throw new ArgumentException($"A mask is a single character, and not '{wrong}'.");
        }

        var result = new StringBuilder(text.Length);
        for (var i = 0; i < text.Length; i++)
        {
            var kind = char.GetUnicodeCategory(text[i]) switch
            {
                UnicodeCategory.UppercaseLetter => 0,
                UnicodeCategory.LowercaseLetter => 1,
                UnicodeCategory.DecimalDigitNumber => 2,
                _ => 3,
            };
            result.Append(i >= from && i < to && masks[kind] is string mask ? mask[0] : text[i]);
        }

        return result.ToString();
    }
}
