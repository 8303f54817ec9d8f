using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Types;

namespace Milena.Sql.Tests;

/// <summary>Calls each overload of each scalar function with ordinary and extreme values.</summary>
public sealed class FunctionFuzzTests
{
    private static readonly Dictionary<SqlType, object?[]> SampleValues = new()
    {
        [SqlType.Boolean] = [true, false, null],
        [SqlType.Integer] = [0, 1, -1, 3, int.MaxValue, int.MinValue, null],
        [SqlType.Bigint] = [0L, -1L, 1_777_817_109_007L, long.MaxValue, long.MinValue, null],
        [SqlType.Double] = [0.0, -0.0, 1.5, -90.5, 1e300, double.Epsilon, double.NaN, double.PositiveInfinity, null],
        [new DecimalType(10, 2)] = [0m, 1.50m, -1.55m, 99_999_999.99m, null],
        [SqlType.String] =
        [
            "", " ", "a", "a,b,,c", "😀", "\ud83d", "\0", "%", "(a", "a*+", "[a&&[^b]]", "$1", "\\", "\\u00", "[1,2]",
            "{\"a\":1}", "{", "$.a[0]",
            "yyyy-MM-dd", "HH:mm", "[[yyyy", "SSSSSSSSS", "2026-05-03", "10:30",
            "UTC", "+99", "Europe/Berlin", "hex", "utf8", "base64", "ascii", "DAYS", "DESC", "KM", "LITTLE_ENDIAN",
            "http://a.b:80/c?d=e#f",
            "99999999999", new string('x', 500), null,
        ],
        [SqlType.Bytes] = [Array.Empty<byte>(), new byte[4], new byte[8], new byte[16], new byte[] { 255 }, null],
        [SqlType.Date] = [0, -1, 20_576, int.MaxValue, int.MinValue, null],
        [SqlType.Time] = [0, 86_399_999, -1, int.MaxValue, null],
        [SqlType.Timestamp] = [0L, -1L, 1_777_817_109_007L, long.MaxValue, long.MinValue, null],
    };

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void No_function_throws_an_exception_that_would_stop_a_query(int seed)
    {
        var random = new Random(seed);
        var scalarForms = FunctionCatalog.Standard.Descriptions
            .Where(description => description.Kind == FunctionKind.Scalar)
            .SelectMany(description => description.Forms.Select(form => (description.Name, form)))
            .Where(entry => !entry.form.Parameters.Any(type => type is LambdaType));
        foreach (var (name, form) in scalarForms)
        {
            for (var round = 0; round < 100; round++)
            {
                var genericType = Pick(random, [.. SampleValues.Keys]);
                var typeBindings = new[] { "T", "U", "V", "S", "ANY", "ORDERED" }.ToDictionary(
                    letter => letter, _ => genericType);
                typeBindings["K"] = SqlType.String;
                typeBindings["DECIMAL"] = new DecimalType(10, 2);
                var count = form.IsVariadic ? form.Parameters.Count + random.Next(3) : form.Parameters.Count;
                var types = Enumerable.Range(0, count)
                    .Select(index => Signature.Bind(form.ParameterAt(index), typeBindings))
                    .ToList();
                var values = types.Select(type => GenerateValue(type, random)).ToArray();
                Call(name, types, values);
            }
        }
    }

    private static void Call(string name, List<SqlType> types, object?[] values)
    {
        Compiled call;
        try
        {
            var (function, parameters, result) = FunctionCatalog.Standard.Find(name, types);
            var arguments = types.Select((type, index) => new Compiled(type, row => row[index]).As(parameters[index]))
                .ToArray();
            call = new Compiled(result, row => ExpressionCompiler.Invoke(function, result, arguments, row)).OrNull();
        }
        catch (SqlException)
        {
            // The planner would reject this call, for example GREATEST of two Booleans.
            return;
        }

        var thrown = Record.Exception(() => call.Evaluate(values));
        Assert.True(
            thrown is null,
            $"{name}({string.Join(", ", values.Zip(types, (value, type) => $"{type} {value ?? "null"}"))}): {thrown}");
    }

    private static object? GenerateValue(SqlType type, Random random) => type switch
    {
        _ when SampleValues.TryGetValue(type, out var values) => Pick(random, values),
        ArrayType or MapType when random.Next(5) == 0 => null,
        ArrayType array => Enumerable.Range(0, random.Next(4)).Select(_ => GenerateValue(array.Item, random)).ToList(),
        MapType map => Enumerable.Range(0, random.Next(4))
            .ToDictionary(index => (object)$"key {index}", _ => GenerateValue(map.Value, random)),
        _ => throw new InvalidOperationException($"There are no values of {type}."),
    };

    private static T Pick<T>(Random random, T[] values) => values[random.Next(values.Length)];
}
