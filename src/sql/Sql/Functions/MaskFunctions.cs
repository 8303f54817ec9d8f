using System.Globalization;
using System.Text;

namespace Milena.Sql.Functions;

/// <summary>Functions that mask the characters of a string.</summary>
internal static class MaskFunctions
{
    private const string MaskingNote =
        " Upper case becomes X, lower case x, a digit n and all else -, unless other characters are given; null leaves characters of a "
            + "kind as they are.";

    /// <summary>The masks for upper case, lower case, digits and all other characters, in that order.</summary>
    private static readonly object?[] DefaultMasks = ["X", "x", "n", "-"];

    public static void AddTo(FunctionCatalog catalog)
    {
        catalog.Define("MASK", "Hides a text." + MaskingNote)
            .AddOverload(
                "text STRING -> STRING", arguments => MaskRange((string)arguments[0]!, 0, int.MaxValue, DefaultMasks))
            .AddOverload(
                "text STRING, upper STRING, lower STRING, digit STRING, other STRING -> STRING",
                arguments => arguments[0] is string text ? MaskRange(text, 0, int.MaxValue, arguments[1..]) : null,
                takesNull: true);
        DefinePartialMask(catalog, "MASK_LEFT", "Hides the first characters of a text.", (_, count) => (0, count));
        DefinePartialMask(
            catalog, "MASK_RIGHT", "Hides the last characters of a text.", (length, count) => (length - count, length));
        DefinePartialMask(
            catalog,
            "MASK_KEEP_LEFT",
            "Hides all but the first characters of a text.",
            (length, count) => (count, length));
        DefinePartialMask(
            catalog,
            "MASK_KEEP_RIGHT",
            "Hides all but the last characters of a text.",
            (length, count) => (0, length - count));
    }

    /// <param name="getRange">Takes the length of the string and the count, and returns the range to mask.</param>
    private static void DefinePartialMask(
        FunctionCatalog catalog, string name, string description, Func<int, int, (int From, int To)> getRange)
    {
        string? ApplyMask(object?[] arguments, object?[] masks)
        {
            if (arguments[0] is not string text || arguments[1] is not int count)
            {
                return null;
            }

            if (count < 0)
            {
                throw new ArgumentException($"{name} needs a number of characters that is not negative.");
            }

            var (from, to) = getRange(text.Length, Math.Min(count, text.Length));
            return MaskRange(text, from, to, masks);
        }

        catalog.Define(name, description + MaskingNote)
            .AddOverload("text STRING, count INTEGER -> STRING", arguments => ApplyMask(arguments, DefaultMasks))
            .AddOverload(
                "text STRING, count INTEGER, upper STRING, lower STRING, digit STRING, other STRING -> STRING",
                arguments => ApplyMask(arguments, arguments[2..]),
                takesNull: true);
    }

    private static string MaskRange(string text, int from, int to, object?[] masks)
    {
        if (masks.OfType<string>().FirstOrDefault(mask => mask.Length != 1) is { } invalidMask)
        {
            throw new ArgumentException($"A mask is a single character, and not '{invalidMask}'.");
        }

        var result = new StringBuilder(text.Length);
        for (var i = 0; i < text.Length; i++)
        {
            var mask = char.GetUnicodeCategory(text[i]) switch
            {
                UnicodeCategory.UppercaseLetter => masks[0],
                UnicodeCategory.LowercaseLetter => masks[1],
                UnicodeCategory.DecimalDigitNumber => masks[2],
                _ => masks[3],
            };
            if (i >= from && i < to && mask is string replacement)
            {
                result.Append(replacement[0]);
            }
            else
            {
                result.Append(text[i]);
            }
        }

        return result.ToString();
    }
}
