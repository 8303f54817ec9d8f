namespace Milena.Schemas;

/// <summary>The names that Confluent's converter writes into Protobuf schemas and Connect schemas.</summary>
internal static class ProtoNames
{
    private const string Namespace = "io.confluent.connect.protobuf";

    /// <summary>
    /// The name prefix of a struct that stands for a oneof. It has one field per member, and one of them has a value.
    /// </summary>
    public const string Union = $"{Namespace}.Union.";

    /// <summary>
    /// The schema parameter with the name of the enum that a string came from. Also the prefix of the parameters with
    /// its constants' numbers.
    /// </summary>
    public const string Enum = $"{Namespace}.Enum";

    /// <summary>A parameter with the number of a field.</summary>
    public const string Tag = $"{Namespace}.Tag";

    /// <summary>The name of an unnamed struct, to which a number is appended.</summary>
    public const string Default = "ConnectDefault";

    /// <summary>
    /// The suffix of the names of ksqlDB's map entries. ksqlDB uses such messages because Protobuf's own maps cannot
    /// hold lists or null.
    /// </summary>
    public const string Entry = "Entry";

    public const string Decimal = "confluent.type.Decimal";
    public const string Date = "google.type.Date";
    public const string TimeOfDay = "google.type.TimeOfDay";
    public const string Timestamp = "google.protobuf.Timestamp";

    public const string ConnectType = "connect.type";
    public const string Scale = "scale";
    public const string Precision = "precision";

    public const string MetaOption = "(confluent.field_meta)";

    private const string Parameters = "params";

    /// <summary>Finds a parameter in the options of a field.</summary>
    public static string? FindParameter(ProtoField field, string parameter)
    {
        // Parameters are written as "(option) = { params: … }" or as "(option).params = …".
        var memberValues = field.Options
            .Where(option => option.Name == MetaOption)
            .SelectMany(option => option.Value.Members ?? [])
            .Where(member => member.Name == Parameters)
            .Select(member => member.Value);
        var subfieldValues = field.Options
            .Where(option => option.Name == $"{MetaOption}.{Parameters}")
            .Select(option => option.Value);
        var entries = memberValues.Concat(subfieldValues).SelectMany(value => value.Items ?? [value]);
        var match = entries.FirstOrDefault(entry => FindMemberText(entry, "key") == parameter);
        return match is null ? null : FindMemberText(match, "value");
    }

    /// <summary>Formats parameters as field options; empty if there are none.</summary>
    public static string FormatParameters(IReadOnlyCollection<(string Key, string Value)> parameters)
    {
        if (parameters.Count == 0)
        {
            return "";
        }

        var entries = parameters.Select(parameter => $"{{ key: \"{parameter.Key}\", value: \"{parameter.Value}\" }}");
        return $" [{MetaOption} = {{ {Parameters}: [{string.Join(", ", entries)}] }}]";
    }

    private static string? FindMemberText(ProtoValue value, string name) =>
        value.Members?.FirstOrDefault(member => member.Name == name).Value?.Text;
}
