using Milena.Sql.Postgres.Functions;
using Milena.Sql.Types;

namespace Milena.Sql.Tests.Dialect;

/// <summary>Functions that search a text in place give the results of splitting it into all its parts.</summary>
public sealed class TextSplittingTests
{
    [Theory]
    [InlineData(1)]
    public void Split_part_and_replace_agree_with_a_whole_split(int seed)
    {
        var random = new Random(seed);
        for (var i = 0; i < 1000; i++)
        {
            // Few letters make separators that overlap themselves.
            var text = random.GetString("aab", random.Next(10));
            var separator = random.GetString("aab", random.Next(4));
            var replacement = random.GetString("ax", random.Next(3));
            var number = random.GetItems([1, 2, 3, 5, -1, -2, -3, -5, int.MinValue, int.MaxValue], 1)[0];
            var parts = text.Split(separator);
            var part = parts.ElementAtOrDefault(number > 0 ? number - 1 : parts.Length + number) ?? "";
            Assert.Equal(part, Call("SPLIT_PART", text, separator, number));
            Assert.Equal(string.Join(replacement, parts), Call("REPLACE", text, separator, replacement));
        }
    }

    private static object? Call(string name, params object[] arguments)
    {
        var types = Array.ConvertAll(arguments, argument => argument is int ? SqlType.Integer : SqlType.String);
        var (form, parameters, result) = PgFunctions.All.Find(name, types)!.Value;
        return form.Body(new PgCall(null!, parameters, result), arguments);
    }
}
