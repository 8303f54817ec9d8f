using System.Globalization;
using System.Text.Json;
using Avro;
using Avro.Generic;
using Avro.IO;
using Milena.Schemas;

namespace Milena.Data.Tests;

/// <summary>
/// Changes random schemas, and verifies with Apache.Avro that data stays readable whenever the compatibility check
/// passes.
/// </summary>
[Trait("Set", "Full")]
public sealed class AvroEvolutionTests
{
    public static TheoryData<int> Seeds() =>
        new(Enumerable.Range(0, Environment.GetEnvironmentVariable("PROFILE") == "nightly" ? 400 : 20));

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Data_is_readable_whenever_the_compatibility_check_passes(int seed)
    {
        var random = new Random(seed);
        int allowed = 0, rejected = 0;
        for (var i = 0; i < 200; i++)
        {
            var schemas = new RandomAvro(random);
            var older = schemas.GenerateRecord(depth: 4);
            string writerText = older.ToJsonString(), readerText = schemas.Evolve(older).ToJsonString();
            // Swap the schemas at random to cover both backward and forward compatibility.
            var isReaderOlder = random.Next(2) == 0;
            (writerText, readerText) = isReaderOlder ? (readerText, writerText) : (writerText, readerText);
            ParsedSchema writer, reader;
            try
            {
                writer = ParsedSchema.Parse(SchemaFormat.Avro, writerText);
                reader = ParsedSchema.Parse(SchemaFormat.Avro, readerText);
            }
            catch (InvalidSchemaException)
            {
                // A change removed the definition of a type that another place uses.
                continue;
            }

            if (reader.FindProblemsReading(writer).Count > 0)
            {
                rejected++;
                continue;
            }

            allowed++;
            try
            {
                WriteAndRead(writer, reader, isReaderOlder, random);
            }
            catch (EndlessException)
            {
                // A change removed the branch that ended a recursion, so that the schema has no data.
            }
            catch (Exception exception)
            {
                Assert.Fail($"{exception}\nwriter: {writerText}\nreader: {readerText}");
            }
        }

        Assert.True(allowed > 20 && rejected > 20, $"{allowed} changes were allowed and {rejected} refused.");
    }

    private static void WriteAndRead(ParsedSchema ownWriter, ParsedSchema ownReader, bool isReaderOlder, Random random)
    {
        Schema writer = Schema.Parse(ownWriter.CanonicalText), reader = Schema.Parse(ownReader.CanonicalText);
        var resolved = ownReader.CreateJsonReader(ownWriter);
        for (var i = 0; i < 5; i++)
        {
            var data = new MemoryStream();
            new GenericDatumWriter<object>(writer).Write(GenerateDatum(writer, random, 0)!, new BinaryEncoder(data));
            data.Position = 0;
            var referenceData = ResolveWithApacheAvro(writer, reader, data);
            Assert.True(referenceData != null || isReaderOlder, "The judge does not read the data.");

            // This project's codec reads and writes the same bytes.
            Assert.True(ownWriter.IsData(data.ToArray()));
            Assert.Equal(data.ToArray(), ownWriter.Write(ownWriter.Read(data.ToArray())));
            var resolvedData = ownReader.Write(resolved.ReadText(data.ToArray()));
            Assert.Equal(
                NormalizeJson(ownReader.Read(referenceData ?? resolvedData)),
                NormalizeJson(ownReader.Read(resolvedData)));
        }
    }

    /// <returns>
    /// The data re-encoded with the reader schema, or null if Apache.Avro cannot resolve the schemas.
    /// </returns>
    private static byte[]? ResolveWithApacheAvro(Schema writer, Schema reader, MemoryStream data)
    {
        object read;
        try
        {
            read = new GenericReader<object>(writer, reader).Read(null!, new BinaryDecoder(data));
        }
        catch (AvroException exception) when (exception.Message.StartsWith("Schema mismatch", StringComparison.Ordinal))
        {
            // Apache.Avro does not read a union as its only branch, which the specification permits.
            return null;
        }

        Assert.Equal(data.Length, data.Position);
        // The reader does not check the types of what it returns; writing does.
        var reencoded = new MemoryStream();
        new GenericDatumWriter<object>(reader).Write(read, new BinaryEncoder(reencoded));
        return reencoded.ToArray();
    }

    /// <summary>
    /// Omits the names of numeric union branches. Apache.Avro chooses the first branch that can hold a number, while
    /// Milena, like the Java library, chooses the branch of the number's own type.
    /// </summary>
    private static string NormalizeJson(string json) =>
        NormalizeJson(JsonDocument.Parse(json, new JsonDocumentOptions { MaxDepth = 1_000 }).RootElement);

    private static string NormalizeJson(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Number => json.GetSingle().ToString("R", CultureInfo.InvariantCulture),
        JsonValueKind.Array => $"[{string.Join(',', json.EnumerateArray().Select(NormalizeJson))}]",
        JsonValueKind.Object
            when json.EnumerateObject().ToList() is [{ Name: "int" or "long" or "float" or "double" } only] =>
                NormalizeJson(only.Value),
        JsonValueKind.Object => $"{{{string.Join(',', json.EnumerateObject().Select(member => $"{member.Name}:{NormalizeJson(member.Value)}"))}}}",
        _ => json.GetRawText(),
    };

    private static object? GenerateDatum(Schema schema, Random random, int depth)
    {
        if (depth > 200)
        {
            throw new EndlessException();
        }

        switch (schema)
        {
            case RecordSchema record:
                var value = new GenericRecord(record);
                record.Fields.ForEach(field => value.Add(field.Name, GenerateDatum(field.Schema, random, depth + 1)));
                return value;
            case EnumSchema symbols:
                return new GenericEnum(symbols, symbols.Symbols[random.Next(symbols.Count)]);
            case FixedSchema bytes:
                return new GenericFixed(bytes, new byte[bytes.Size]);
            case ArraySchema array:
                return Enumerable.Range(0, random.Next(3))
                    .Select(_ => GenerateDatum(array.ItemSchema, random, depth + 1))
                    .ToArray();
            case MapSchema map:
                return Enumerable.Range(0, random.Next(3))
                    .ToDictionary(i => $"k{i}", _ => GenerateDatum(map.ValueSchema, random, depth + 1));
            case UnionSchema union:
                // Beyond a certain depth, choose a primitive branch to end the recursion.
                var primitiveBranch = Math.Max(
                    0, union.Schemas.ToList().FindIndex(branch => branch.Tag < Schema.Type.Record));
                return GenerateDatum(union[depth > 12 ? primitiveBranch : random.Next(union.Count)], random, depth + 1);
            default:
                return schema.Tag switch
                {
                    Schema.Type.Null => null,
                    Schema.Type.Boolean => random.Next(2) == 0,
                    Schema.Type.Int => random.Next(),
                    Schema.Type.Long => random.NextInt64(),
                    Schema.Type.Float => random.NextSingle(),
                    Schema.Type.Double => random.NextDouble(),
                    Schema.Type.String => "text",
                    _ => new byte[] { 1, 2 },
                };
        }
    }

    private sealed class EndlessException : Exception;
}
