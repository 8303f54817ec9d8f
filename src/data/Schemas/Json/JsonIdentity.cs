namespace Milena.Schemas;

/// <summary>
/// Assigns numbers to JSON values so that equal values get the same number, regardless of the order of their members.
/// Each value is read only once.
/// </summary>
internal sealed class JsonIdentity
{
    private readonly Dictionary<JsonData, int> _numberByInstance = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<string, int> _numberByKey = [];

    public int GetOrAssignNumber(JsonData value)
    {
        if (_numberByInstance.TryGetValue(value, out var cached))
        {
            return cached;
        }

        // A key contains the numbers of the value's parts instead of their text, so keys do not grow with the nesting
        // depth.
        var key = value.Kind switch
        {
            JsonKind.Array => $"[{string.Join(',', value.Items.Select(GetOrAssignNumber))}",
            JsonKind.Object => "{" + string.Join(',', GetSortedMemberKeys(value)),
            JsonKind.Text => $"\"{value.Text}",
            JsonKind.Number => JsonText.NormalizeNumber(value.Text),
            _ => value.Text,
        };
        if (!_numberByKey.TryGetValue(key, out var number))
        {
            number = _numberByKey.Count + 1;
            _numberByKey[key] = number;
        }

        _numberByInstance[value] = number;
        return number;
    }

    private IEnumerable<string> GetSortedMemberKeys(JsonData value) => value.Members
        .OrderBy(member => member.Key, StringComparer.Ordinal)
        .Select(member => $"{GetOrAssignNumber(JsonData.OfText(member.Key))}:{GetOrAssignNumber(member.Value)}");
}
