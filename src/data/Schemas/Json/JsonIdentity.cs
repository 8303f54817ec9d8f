using System.Runtime.InteropServices;

namespace Milena.Schemas;

/// <summary>
/// Assigns numbers to JSON values so that equal values get the same number, regardless of the order of their members. Each value is read only once.
/// </summary>
internal sealed class JsonIdentity
{
    private readonly Dictionary<JsonData, int> _known = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<string, int> _numbers = [];

    public int Of(JsonData value)
    {
        if (_known.TryGetValue(value, out var known))
        {
            return known;
        }

        // A key contains the numbers of the value's parts instead of their text, so keys do not grow with the nesting depth.
        var key = value.Kind switch
        {
            JsonKind.Array => $"[{string.Join(',', value.Items.Select(Of))}",
            JsonKind.Object => $"{{{string.Join(',', value.Members.OrderBy(member => member.Key, StringComparer.Ordinal)
                .Select(member => $"{Of(JsonData.OfText(member.Key))}:{Of(member.Value)}"))}",
            JsonKind.Text => $"\"{value.Text}",
            JsonKind.Number => JsonText.NumberText(value.Text),
            _ => value.Text,
        };
        ref var number = ref CollectionsMarshal.GetValueRefOrAddDefault(_numbers, key, out var exists);
        number = exists ? number : _numbers.Count;
        return _known[value] = number;
    }
}
