using System.Globalization;

namespace Milena.Schemas;

/// <summary>Normalizes the different ways to write one option.</summary>
internal static class ProtoOptions
{
    /// <summary>Merges members with the same name into one member whose value is the list of their values.</summary>
    public static IReadOnlyList<(string Name, ProtoValue Value)> MergeRepeatedMembers(
        IEnumerable<(string Name, ProtoValue Value)> members)
    {
        var valuesByName = members.GroupBy(member => member.Name, member => member.Value);
        return [.. valuesByName.Select(values => (values.Key, MergeIntoList([.. values])))];
    }

    /// <summary>
    /// Sorts options by name and merges their members: <c>(o).a = 1, (o).b = 2</c> becomes <c>(o) = {a: 1, b: 2}</c>.
    /// </summary>
    /// <param name="fullNameOf">Returns the full name of a custom option.</param>
    public static List<ProtoOption> Normalize(IEnumerable<ProtoOption> options, Func<string, string> fullNameOf)
    {
        var optionsByName = options
            .Select(option => QualifyName(MoveSubfieldsIntoValue(option), fullNameOf))
            .GroupBy(option => option.Name)
            .OrderBy(group => group.Key, StringComparer.Ordinal);
        var normalized = new List<ProtoOption>();
        foreach (var group in optionsByName)
        {
            var values = group.Select(option => option.Value).ToList();
            if (values.All(IsObject))
            {
                normalized.Add(new ProtoOption(group.Key, MergeObjects(values)));
            }
            else
            {
                normalized.AddRange(group);
            }
        }

        return normalized;
    }

    /// <summary>
    /// Removes trailing zeros after a number's point, and the point too if the number is whole. Other words stay
    /// unchanged.
    /// </summary>
    public static string NormalizeWord(string word)
    {
        const NumberStyles style = NumberStyles.AllowDecimalPoint | NumberStyles.AllowLeadingSign;
        if (word.Contains('.', StringComparison.Ordinal)
            && decimal.TryParse(word, style, CultureInfo.InvariantCulture, out var number))
        {
            return number.ToString("0.############################", CultureInfo.InvariantCulture);
        }

        return word;
    }

    private static ProtoOption QualifyName(ProtoOption option, Func<string, string> getFullName)
    {
        if (option.Name is ['(', .. var name, ')'] && !name.Contains(')'))
        {
            return option with { Name = $"({getFullName(name)})" };
        }

        return option;
    }

    /// <summary><c>(o).a.b = 1</c> becomes <c>(o) = {a: {b: 1}}</c>.</summary>
    private static ProtoOption MoveSubfieldsIntoValue(ProtoOption option)
    {
        var closingParenthesis = option.Name.IndexOf(").", StringComparison.Ordinal);
        if (closingParenthesis < 0 || option.Name.IndexOf('(', closingParenthesis) >= 0)
        {
            return option;
        }

        var subfields = option.Name[(closingParenthesis + 2)..].Split('.');
        var value = option.Value;
        for (var i = subfields.Length - 1; i >= 0; i--)
        {
            value = new ProtoValue(Members: [(subfields[i], value)]);
        }

        return new ProtoOption(option.Name[..(closingParenthesis + 1)], value);
    }

    private static ProtoValue MergeObjects(IReadOnlyList<ProtoValue> objects)
    {
        var members = new List<(string Name, ProtoValue Value)>();
        foreach (var group in objects.SelectMany(value => value.Members!).GroupBy(member => member.Name))
        {
            var values = group.Select(member => member.Value).ToList();
            var mergesAsObject = objects.Count > 1 && values.Count > 1 && values.All(IsObject);
            var merged = mergesAsObject ? MergeObjects(values) : MergeIntoList(values);
            members.Add((group.Key, merged));
        }

        return new ProtoValue(Members: members);
    }

    private static ProtoValue MergeIntoList(List<ProtoValue> values)
    {
        if (values.Count == 1)
        {
            return values[0];
        }

        return new ProtoValue(Items: [.. values.SelectMany(value => value.Items ?? [value])]);
    }

    private static bool IsObject(ProtoValue value) => value.Members != null;
}
