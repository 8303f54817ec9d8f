using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>What Confluent's converter writes into Protobuf schemas, and into Connect's.</summary>
internal static class ProtoNames
{
    private const string Space = "io.confluent.connect.protobuf";

    /// <summary>Begins the name of a struct with one field for each member of a oneof, of which one has a value.</summary>
    public const string Union = $"{Space}.Union.";

    /// <summary>A parameter with the name of the enum that a text was. Those with the numbers of its constants begin like it.</summary>
    public const string Enum = $"{Space}.Enum";

    /// <summary>A parameter with the number of a field.</summary>
    public const string Tag = $"{Space}.Tag";

    /// <summary>Of structs without a name, with a number behind it.</summary>
    public const string Default = "ConnectDefault";

    public const string Decimal = "confluent.type.Decimal";
    public const string Date = "google.type.Date";
    public const string TimeOfDay = "google.type.TimeOfDay";
    public const string Timestamp = "google.protobuf.Timestamp";

    public const string ConnectType = "connect.type";
    public const string Scale = "scale";
    public const string Precision = "precision";

    private const string MetaOption = "(confluent.field_meta)";
    private const string Parameters = "params";

    /// <summary>A parameter that stands in the options of a field.</summary>
    public static string? Find(ProtoField field, string parameter)
    {
        foreach (var option in field.Options)
        {
            var list = option.Name == MetaOption ? option.Value.Members?.FirstOrDefault(member => member.Name == Parameters).Value
                : option.Name == $"{MetaOption}.{Parameters}" ? option.Value
                : null;
            foreach (var one in list?.Items ?? (list is null ? [] : [list]))
            {
                if (one.Members?.FirstOrDefault(member => member.Name == "key").Value?.Text == parameter)
                {
                    return one.Members.FirstOrDefault(member => member.Name == "value").Value?.Text;
                }
            }
        }

        return null;
    }

    /// <summary>Such options as a schema's text has them; empty for none.</summary>
    public static string Write(IReadOnlyCollection<(string Key, string Value)> parameters) => parameters.Count == 0 ? ""
        : $" [{MetaOption} = {{ {Parameters}: [{string.Join(", ", parameters.Select(one => $"{{ key: \"{one.Key}\", value: \"{one.Value}\" }}"))}] }}]";
}
