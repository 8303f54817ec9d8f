using System.Collections.Frozen;
using System.Text;

namespace Milena.Connectors.Jdbc;

/// <summary>Recognizes what a CDC source sends in place of a large value that an update has left unchanged.</summary>
internal static class Placeholders
{
    public const string Text = "__debezium_unavailable_value";

    private static readonly byte[] Bytes = Encoding.UTF8.GetBytes(Text);
    private static readonly FrozenSet<string> Spellings = ListSpellings().ToFrozenSet();

    /// <param name="value">A value of a <see cref="Row"/>, in which arrays are JSON.</param>
    public static bool IsPlaceholder(object? value) => value switch
    {
        string text => Spellings.Contains(text),
        byte[] bytes => bytes.AsSpan().SequenceEqual(Bytes),
        _ => false,
    };

    private static IEnumerable<string> ListSpellings()
    {
        foreach (var text in new[] { Text, Convert.ToBase64String(Bytes), Convert.ToHexStringLower(Bytes) })
        {
            yield return text;
            yield return JsonText.Serialize(new object[] { text });
        }

        yield return JsonText.Serialize(Text.Select(letter => (object)(int)letter).ToList());
        yield return JsonText.Serialize(Text.Select(letter => (object)(double)letter).ToList());
    }
}
