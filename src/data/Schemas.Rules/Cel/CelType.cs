using System.Collections;

namespace Milena.Schemas.Rules;

/// <summary>A type as a value, as <c>type(x)</c> returns it.</summary>
internal sealed record CelType(string Name)
{
    private const string Timestamp = "google.protobuf.Timestamp";
    private const string Duration = "google.protobuf.Duration";

    private static readonly Dictionary<string, CelType> BuiltInTypes =
        new[]
        {
            "null_type", "bool", "int", "uint", "double", "string", "bytes", "list", "map", "type", Timestamp, Duration,
        }
            .ToDictionary(name => name, name => new CelType(name));

    /// <returns>Null where there is no such type.</returns>
    public static CelType? Find(string name) => BuiltInTypes.GetValueOrDefault(name);

    public static CelType Of(object? value) => value switch
    {
        ValueMap { Name: { } name } => new CelType(name),
        _ => BuiltInTypes[GetTypeName(value)],
    };

    private static string GetTypeName(object? value) => value switch
    {
        null => "null_type",
        bool => "bool",
        long => "int",
        ulong => "uint",
        double => "double",
        string => "string",
        byte[] => "bytes",
        DateTimeOffset => Timestamp,
        TimeSpan => Duration,
        ValueMap => "map",
        IEnumerable => "list",
        _ => "type",
    };
}
