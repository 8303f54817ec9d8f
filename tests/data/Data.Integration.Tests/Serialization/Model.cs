using System.Buffers;
using System.ComponentModel;
using Milena.Client;
using Milena.Schemas;
using Milena.Schemas.Serdes;

namespace Milena.Data.Integration.Tests.Serialization;

public enum Level
{
    Low,

    [AvroName("MIDDLE")]
    Middle,
    High,
}

public sealed record Address(string Street, string? City = null);

/// <summary>A record with a member of each supported kind of type.</summary>
public sealed record Everything
{
    public bool Flag { get; init; }

    public byte Small { get; init; }

    public int Number { get; init; }

    public long Large { get; init; }

    public float Single { get; init; }

    public double Double { get; init; }

    public required string Text { get; init; }

    public string? Nothing { get; init; }

    public int? Maybe { get; init; }

    public byte[] Bytes { get; init; } = [];

    public Guid Id { get; init; }

    [AvroDecimal(12, 2)]
    public decimal Price { get; init; }

    public DateTime At { get; init; }

    public DateTimeOffset? Until { get; init; }

    public DateOnly Day { get; init; }

    public TimeOnly Hour { get; init; }

    public TimeSpan Alarm { get; init; }

    public Level Level { get; init; }

    public IReadOnlyList<Address> Addresses { get; init; } = [];

    public int[] Numbers { get; init; } = [];

    public HashSet<string> Tags { get; init; } = [];

    public Dictionary<string, long?> Counts { get; init; } = [];

    /// <summary>A computed property, which must not become a field of the schema.</summary>
    public int Length => Text.Length;

    public static Everything Sample { get; } = new()
    {
        Flag = true,
        Small = 200,
        Number = -5,
        Large = long.MinValue,
        Single = 1.5f,
        Double = Math.PI,
        Text = "Grüße 🌍",
        Maybe = 7,
        Bytes = [0, 255],
        Id = new Guid("00112233-4455-6677-8899-aabbccddeeff"),
        Price = -12.50m,
        At = new DateTime(2026, 2, 28, 23, 59, 59, 123, 456, DateTimeKind.Utc),
        Until = new DateTimeOffset(1969, 12, 31, 22, 0, 0, TimeSpan.FromHours(-2)),
        Day = new DateOnly(1950, 1, 2),
        Hour = new TimeOnly(13, 14, 15),
        Alarm = TimeSpan.FromMinutes(90),
        Level = Level.Middle,
        Addresses = [new("Main Road 1", "Rome"), new("Side Road 2")],
        Numbers = [1, 2, 3],
        Tags = ["a", "b"],
        Counts = new() { ["x"] = 1, ["y"] = null },
    };
}

/// <summary>A recursive type.</summary>
public sealed class Tree
{
    public string Name { get; set; } = "";

    public List<Tree> Branches { get; set; } = [];

    public Tree? Next { get; set; }
}

/// <summary>Versions of one schema: the type's name in Avro is the same.</summary>
public static class Versions
{
    [AvroName("shop.User")]
    public sealed record V1(string Name, int Age);

    /// <summary>Compared with V1, reorders the fields, adds fields, renames Name and widens Age.</summary>
    [AvroName("shop.User")]
    public sealed record V2(
        long Age,
        string? Email,
        [AvroAlias("Name")] string FullName,
        [property: DefaultValue(3)] int Stars,
        string Country = "IT");

    [AvroName("shop.User")]
    public sealed record Incompatible(string Name, int Age, bool IsNew);
}

internal static class Bytes
{
    /// <summary>Serializes a record value as a producer would.</summary>
    public static async Task<byte[]> WriteAsync<T>(this ISerde<T> serde, T value, string topic = "users")
    {
        var recordSerde = (IRecordSerde<T>)serde;
        var part = new RecordPart(topic, isKey: false);
        await recordSerde.PrepareToWriteAsync(value, part);
        var bytes = new ArrayBufferWriter<byte>();
        recordSerde.Write(value, bytes, ref part);
        return bytes.WrittenSpan.ToArray();
    }

    public static Task<T> ReadAsync<T>(this ISerde<T> serde, byte[] bytes, string topic = "users") =>
        serde.ReadAsync(bytes, new RecordPart(topic, isKey: false)).AsTask();
}
