using Milena.Connect.Api;
using Milena.Connectors.S3;
using Parquet;
using Parquet.Schema;

namespace Milena.Connectors.Tests.S3;

/// <summary>Other writers store decimals of up to 18 digits as integers, and longer ones as bytes.</summary>
public sealed class ParquetDecimalTests
{
    [Theory]
    [InlineData(9)]
    [InlineData(18)]
    [InlineData(28)]
    public async Task Decimals_are_read_exactly_at_each_scale(int precision)
    {
        var largest = decimal.Parse(new string('9', Math.Min(precision, 18)), provider: null);
        decimal[] integers = [0, 1, -1, 1_000_001, 19_990_000, largest, -largest];
        for (byte scale = 0; scale < Math.Min(precision, 18); scale++)
        {
            var unit = new decimal(1, 0, 0, isNegative: false, scale);
            var numbers = Array.ConvertAll(integers, integer => integer * unit);
            using var file = await WriteAsync(new DecimalDataField("price", precision, scale), numbers);

            var rows = await ParquetValues.ReadAsync(file).ToListAsync();

            Assert.Equal(numbers, rows.Select(row => (decimal)(BigDecimal)((Struct)row.Value!)["price"]!));
        }
    }

    private static async Task<MemoryStream> WriteAsync(DecimalDataField field, decimal[] numbers)
    {
        var file = new MemoryStream();
        await using (var writer = await ParquetWriter.CreateAsync(new ParquetSchema(field), file))
        {
            using var group = writer.CreateRowGroup();
            await group.WriteAsync<decimal>(field, numbers);
        }

        file.Position = 0;
        return file;
    }
}
