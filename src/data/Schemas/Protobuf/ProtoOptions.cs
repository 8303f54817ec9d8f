using System.Globalization;

namespace Milena.Schemas;

/// <summary>Normalizes the different ways to write one option.</summary>
internal static class ProtoOptions
{
    /// <summary>Merges members with the same name into one member whose value is the list of their values.</summary>
    public static IReadOnlyList<(string Name, ProtoValue Value)> Merge(IEnumerable<(string Name, ProtoValue Value)> members) =>
        [.. members.GroupBy(member => member.Name).Select(group => (group.Key, group.Count() == 1 ? group.First().Value : new ProtoValue(
            Items: [.. group.SelectMany(member => member.Value.Items ?? [member.Value])])))];

    /// <summary>Sorts options by name and merges their members: <c>(o).a = 1, (o).b = 2</c> becomes <c>(o) = {a: 1, b: 2}</c>.</summary>
    /// <param name="fullNameOf">Returns the full name of a custom option.</param>
    public static List<ProtoOption> Normalize(IEnumerable<ProtoOption> options, Func<string, string> fullNameOf) =>
        [.. options.Select(Nest)
            .Select(option => option.Name is ['(', .. var name, ')'] && !name.Contains(')')
                ? option with { Name = $"({fullNameOf(name)})" }
                : option)
            .GroupBy(option => option.Name).OrderBy(group => group.Key, StringComparer.Ordinal)
            .SelectMany(group => group.All(option => option.Value.Members != null)
                ? [new ProtoOption(group.Key, MergeObjects([.. group.Select(option => option.Value)]))]
                : group.AsEnumerable())];

    /// <summary>Removes trailing zeros after a number's point, and the point too if the number is whole. Other words stay unchanged.</summary>
    public static string WordOf(string word) =>
        word.Contains('.', StringComparison.Ordinal)
        && decimal.TryParse(word, NumberStyles.AllowDecimalPoint | NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            ? number.ToString("0.############################", CultureInfo.InvariantCulture)
            : word;

    private static ProtoOption Nest(ProtoOption option)
    {
        var end = option.Name.IndexOf(").", StringComparison.Ordinal);
        return end < 0 || option.Name.IndexOf('(', end) >= 0 ? option : new ProtoOption(
            option.Name[..(end + 1)],
            option.Name[(end + 2)..].Split('.').Reverse().Aggregate(option.Value, (value, step) => new ProtoValue(Members: [(step, value)])));
    }

    private static ProtoValue MergeObjects(IReadOnlyList<ProtoValue> objects) => new(Members:
        [.. objects.SelectMany(value => value.Members!).GroupBy(member => member.Name).Select(group => (group.Key,
            group.Count() > 1 && group.All(member => member.Value.Members != null) && objects.Count > 1
                ? MergeObjects([.. group.Select(member => member.Value)])
                : Merge(group)[0].Value))]);
}
