using System.Buffers;
using System.Text;
using Milena.Sql.Formats;
using Milena.Sql.Types;

namespace Milena.Sql.Tests;

/// <summary>The fast path for flat JSON gives the same results as the general reader and writer.</summary>
public sealed class FlatJsonTests
{
    private static readonly SqlType[] Types =
        [SqlType.String, SqlType.Boolean, SqlType.Integer, SqlType.Bigint, SqlType.Double, SqlType.Timestamp];

    private static readonly string[] Texts =
        ["\"\"", "\"a b<&'+>\"", "\"Jörg 🙂\"", "\"a\\\"b\"", "\"\\u0041\"", "\"\u007f\"", "null"];

    private static readonly string[] Numbers =
        [
            "0", "-0", "7", "-12", "2147483647", "2147483648", "-999999999999999999", "9223372036854775807", "0.1",
            "-3.250", "1e3", "null",
        ];

    public static TheoryData<int> Seeds =>
        [.. Enumerable.Range(1, Environment.GetEnvironmentVariable("PROFILE") == "nightly" ? 200 : 3)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void The_fast_path_matches_the_general_format_for_valid_and_corrupted_rows(int seed)
    {
        var random = new Random(seed);
        T Pick<T>(params T[] all) => all[random.Next(all.Length)];
        var read = 0;
        var written = 0;
        for (var i = 0; i < 5000; i++)
        {
            var columns = Enumerable.Range(0, random.Next(1, 4))
                .Select(index => new Column($"{Pick("C", "C", "c")}{index}", Pick(Types)))
                .ToList();
            string ValueOf(SqlType type)
            {
                if (type == SqlType.String)
                {
                    return Pick(Texts);
                }

                return type == SqlType.Boolean ? Pick("true", "false") : Pick(Numbers);
            }

            var members = columns.Select(
                column =>
                    $"\"{Pick(column.Name, column.Name.ToLowerInvariant())}\":{Pick("", " ")}{ValueOf(column.Type)}");
            var json = Encoding.UTF8.GetBytes($"{{{string.Join(Pick(",", ", "), members)}}}");
            if (random.Next(2) == 0)
            {
                json[random.Next(json.Length)] = Pick(Pick("0-.,:\"\\{} Cn"u8.ToArray()), (byte)random.Next(256));
            }

            var flat = FlatJson.Of(columns, null)!;
            var general = new JsonFormat(columns, isWrapped: true, isKey: false);
            var isRead = flat.TryRead(json) is not null;
            Assert.Equal(isRead, FlatJson.Of(columns, _ => false)!.TryRead(json) is not null);
            if (!isRead)
            {
                continue;
            }

            // A leading line break forces the general reader. Below, an extra array column forces the general writer.
            var row = general.Read([(byte)'\n', .. json]);
            Assert.Equal(row, flat.TryRead(json));
            read++;
            var actual = new ArrayBufferWriter<byte>();
            var expected = new ArrayBufferWriter<byte>();
            if (flat.TryWrite(row, actual))
            {
                new JsonFormat([.. columns, new("L", new ArrayType(SqlType.String))], true, false)
                    .Write([.. row, new List<object?>()], expected);
                Assert.Equal(
                    Encoding.UTF8.GetString(expected.WrittenSpan).Replace(",\"L\":[]", ""),
                    Encoding.UTF8.GetString(actual.WrittenSpan));
                written++;
            }
        }

        Assert.True(read > 500 && written > 500, $"{read} rows were read and {written} written.");
    }
}
