using System.Collections.Frozen;
using System.Text;

namespace Milena.Connectors.Jdbc;

/// <summary>Recognizes what a CDC source sends in place of a large value that an update has left unchanged.</summary>
internal sealed class Placeholders
{
    private const string DefaultText = "__debezium_unavailable_value";

    private readonly List<byte[]> _bytes;
    private readonly FrozenSet<string> _spellings;

    /// <param name="customText">Counts in addition to the default, which older records may still have.</param>
    public Placeholders(string? customText)
    {
        List<string> texts = string.IsNullOrEmpty(customText) ? [DefaultText] : [DefaultText, customText];
        _bytes = texts.ConvertAll(Encoding.UTF8.GetBytes);
        _spellings = texts.SelectMany(ListSpellings).ToFrozenSet();
    }

    /// <param name="value">A value of a <see cref="Row"/>, in which arrays are JSON.</param>
    public bool IsPlaceholder(object? value) => value switch
    {
        string text => _spellings.Contains(text),
        byte[] bytes => MatchesBytes(bytes),
        _ => false,
    };

    private static IEnumerable<string> ListSpellings(string placeholder)
    {
        var bytes = Encoding.UTF8.GetBytes(placeholder);
        foreach (var text in new[] { placeholder, Convert.ToBase64String(bytes), Convert.ToHexStringLower(bytes) })
        {
            yield return text;
            yield return JsonText.Serialize(new object[] { text });
        }

        yield return JsonText.Serialize(placeholder.Select(letter => (object)(int)letter).ToList());
        yield return JsonText.Serialize(placeholder.Select(letter => (object)(double)letter).ToList());
    }

    private bool MatchesBytes(byte[] bytes) => _bytes.Exists(placeholder => bytes.AsSpan().SequenceEqual(placeholder));
}
