using System.Globalization;

namespace Milena.Connectors.Tests.Files;

/// <summary>
/// A random table of typed values, before any formatting. Cells are strings, longs, decimals, dates, booleans or null.
/// </summary>
internal sealed record RandomTable(IReadOnlyList<RandomTable.Column> Columns, IReadOnlyList<object?[]> Rows)
{
    private static readonly string[] People =
        [
            "Anna", "Ben", "Jürgen Müller", "Zoë", "Smith, John", "O'Neil", "Hélène", "Bo \"Big\" Berg", "name", "Åse",
            "Tea; green",
        ];

    private static readonly string[] Cities = ["Oslo", "Lima", "Köln", "New York", "São Paulo", "Rome", "Mexico City"];

    public static RandomTable Generate(Random random)
    {
        var firstDate = new DateOnly(2025, 1, 1);
        var scale = random.Next(1, 4);
        var max = Pick(random, 9, 900, 90_000, 9_000_000);
        var minFactor = Pick(random, 0, 0, -1);
        var days = Pick(random, 12, 700);
        Column id = new("id", typeof(long), row => row + 1L);
        Column name = new("name", typeof(string), _ => Pick(random, People));
        Column[] optionalColumns =
        [
            new("City", typeof(string), _ => Pick(random, Cities)),
            new("zip", typeof(string), row => $"{(row == 0 ? 0 : random.Next(10))}{random.Next(1000, 9999)}"),
            new("In Stock", typeof(long), _ => random.NextInt64(minFactor * max, max)),
            new("Unit Price", typeof(decimal), _ => RandomDecimal(scale)),
            new("weight", typeof(decimal), _ => RandomDecimal(2)),
            new("Order Date", typeof(DateOnly), _ => firstDate.AddDays(random.Next(days))),
            new("paid", typeof(bool), _ => random.Next(2) == 0),
        ];
        random.Shuffle(optionalColumns);
        List<Column> columns = [.. Pick<Column[]>(random, [id], [name], [id, name])];
        if (random.Next(6) == 0)
        {
            // A pivot table, whose column names are years, dates or clothing sizes.
            var nameOf = Pick<Func<int, string>>(
                random, i => $"{2022 + i}", i => $"2025-0{i + 1}-01", i => $"{36 + (2 * i)}");
            columns.AddRange(
                Enumerable.Range(0, random.Next(2, 6))
                    .Select(i => new Column(nameOf(i), typeof(long), _ => random.NextInt64(max))));
        }
        else
        {
            columns.AddRange(optionalColumns.Take(random.Next(1, 6)));
        }

        var hasEmptyCells = random.Next(4) == 0;
        return new RandomTable(columns, [.. Enumerable.Range(0, Pick(random, 2, 3, 5, 12, 40, 250)).Select(RowOf)]);

        object?[] RowOf(int row) =>
        [
            .. columns.Select(
                (column, i) => hasEmptyCells && i > 1 && row > 1 && random.Next(5) == 0 ? null : column.Make(row)),
        ];

        decimal RandomDecimal(int decimals) =>
            decimal.Parse(
                $"{random.Next(minFactor * max, max)}.{random.Next(1000, 2000).ToString(CultureInfo.InvariantCulture)[^decimals..]}",
                CultureInfo.InvariantCulture);
    }

    public static T Pick<T>(Random random, params T[] choices) => choices[random.Next(choices.Length)];

    /// <summary>The table's <c>value.schema</c>.</summary>
    public string WriteSchema() =>
        $$"""{"type": "STRUCT", "fieldSchemas": { {{string.Join(", ", Columns.Select(column => column.WriteField()))}} } }""";

    /// <param name="Make">Makes the cell of the row with that index.</param>
    internal sealed record Column(string Name, Type Type, Func<int, object> Make)
    {
        /// <summary>The column name in snake case, as used in the schema.</summary>
        public string FieldName => Name.ToLowerInvariant().Replace(' ', '_');

        public bool IsNumber => Type == typeof(long) || Type == typeof(decimal);

        public string WriteField()
        {
            var type = Type.Name switch
            {
                nameof(Int64) => "\"INT64\"",
                nameof(Decimal) => "\"FLOAT64\"",
                nameof(Boolean) => "\"BOOLEAN\"",
                nameof(DateOnly) => "\"INT32\", \"name\": \"org.apache.kafka.connect.data.Date\"",
                _ => "\"STRING\"",
            };
            return $$"""
                "{{FieldName}}": {"isOptional": true, "type": {{type}} }
                """;
        }
    }
}
