using System.Runtime.InteropServices;

namespace Milena.Schemas;

/// <summary>Numbers JSON values so that equal ones, whatever the order of their members, have one number. The work is that of reading each value once.</summary>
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

        // Parts are their numbers, so that no text holds another.
        var key = value.Kind switch
        {
            JsonKind.Array => $"[{string.Join(',', value.Items.Select(Of))}",
            JsonKind.Object => $"{{{string.Join(',', value.Members.OrderBy(member => member.Key, StringComparer.Ordinal).Select(member => $"{Of(JsonData.OfText(member.Key))}:{Of(member.Value)}"))}",
            JsonKind.Text => $"\"{value.Text}",
            JsonKind.Number => JsonText.NumberText(value.Text),
            _ => value.Text,
        };
        ref var number = ref CollectionsMarshal.GetValueRefOrAddDefault(_numbers, key, out var exists);
        number = exists ? number : _numbers.Count;
        return _known[value] = number;
    }
}
