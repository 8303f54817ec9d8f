using Milena.Schemas;

namespace Milena.Data.Tests;

/// <summary>
/// Changes random schemas. Whenever the compatibility check passes, the reader schema must be able to read the writer's
/// data and to write the result again.
/// </summary>
[Trait("Set", "Full")]
public sealed class ProtobufEvolutionTests
{
    public static TheoryData<int> Seeds() =>
        new(Enumerable.Range(0, Environment.GetEnvironmentVariable("PROFILE") == "nightly" ? 400 : 20));

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Data_is_readable_whenever_the_compatibility_check_passes(int seed)
    {
        var random = new Random(seed);
        var schemas = new RandomProtobuf(random);
        int allowed = 0, rejected = 0;
        for (var i = 0; i < 300; i++)
        {
            var from = schemas.GenerateSchema();
            var to = schemas.Evolve(from);
            // The older schema reads the newer one's data, or the other way round.
            (from, to) = random.Next(2) == 0 ? (from, to) : (to, from);
            ParsedSchema writer = ParsedSchema.Parse(SchemaFormat.Protobuf, from.ToString()),
            reader = ParsedSchema.Parse(SchemaFormat.Protobuf, to.ToString());
            if (reader.FindProblemsReading(writer).Count > 0)
            {
                rejected++;
                continue;
            }

            allowed++;
            var resolved = reader.CreateJsonReader(writer);
            for (var j = 0; j < 5; j++)
            {
                var json = schemas.GenerateData(from, from.M).ToJsonString();
                try
                {
                    var data = writer.Write(json);
                    Assert.True(writer.IsData(data) && reader.IsData(data));
                    var read = writer.Read(data);
                    Assert.Equal(read, writer.Read(writer.Write(read)));
                    read = resolved.ReadText(data);
                    Assert.Equal(read, reader.Read(reader.Write(read)));
                }
                catch (Exception exception)
                {
                    Assert.Fail($"{exception}\n{json}\nwriter: {from}\nreader: {to}");
                }
            }
        }

        Assert.True(allowed > 20 && rejected > 20, $"{allowed} changes were allowed and {rejected} refused.");
    }
}
