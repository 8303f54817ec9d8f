using Milena.Sql.Functions;

namespace Milena.Sql.Tests;

public sealed class FunctionCatalogTests
{
    private const string KsqlDbFunctionNames = """
        ABS ACOS ASIN ATAN ATAN2 CBRT CEIL COS COSH COT DEGREES EXP FLOOR GREATEST LEAST LN LOG PI POWER RADIANS RANDOM ROUND SIGN SIN SINH SQRT TAN TANH TRUNC GEO_DISTANCE GENERATE_SERIES
        ARRAY_CONCAT ARRAY_CONTAINS ARRAY_DISTINCT ARRAY_EXCEPT ARRAY_INTERSECT ARRAY_JOIN ARRAY_LENGTH ARRAY_MAX ARRAY_MIN ARRAY_REMOVE ARRAY_SORT ARRAY_UNION AS_MAP AS_VALUE ELT ENTRIES FIELD
        MAP_KEYS MAP_VALUES MAP_UNION SLICE FILTER REDUCE TRANSFORM
        CHR CONCAT CONCAT_WS ENCODE FROM_BYTES TO_BYTES INITCAP INSTR LCASE LEN LPAD MASK MASK_KEEP_LEFT MASK_KEEP_RIGHT MASK_LEFT MASK_RIGHT MD5 REGEXP_EXTRACT REGEXP_EXTRACT_ALL REGEXP_REPLACE
        REGEXP_SPLIT_TO_ARRAY REPLACE RPAD SPLIT SPLIT_TO_MAP SUBSTRING TRIM UCASE UUID INT_FROM_BYTES BIGINT_FROM_BYTES DOUBLE_FROM_BYTES COALESCE IFNULL NULLIF
        EXTRACTJSONFIELD IS_JSON_STRING JSON_ARRAY_CONTAINS JSON_ARRAY_LENGTH JSON_CONCAT JSON_ITEMS JSON_KEYS JSON_RECORDS TO_JSON_STRING
        CONVERT_TZ DATEADD DATESUB FORMAT_DATE FORMAT_TIME FORMAT_TIMESTAMP FROM_DAYS FROM_UNIXTIME PARSE_DATE PARSE_TIME PARSE_TIMESTAMP TIMEADD TIMESUB TIMESTAMPADD TIMESTAMPSUB UNIX_DATE
        UNIX_TIMESTAMP DATETOSTRING STRINGTODATE STRINGTOTIMESTAMP TIMESTAMPTOSTRING
        URL_DECODE_PARAM URL_ENCODE_PARAM URL_EXTRACT_FRAGMENT URL_EXTRACT_HOST URL_EXTRACT_PARAMETER URL_EXTRACT_PATH URL_EXTRACT_PORT URL_EXTRACT_PROTOCOL URL_EXTRACT_QUERY
        AVG COLLECT_LIST COLLECT_SET CORRELATION COUNT COUNT_DISTINCT EARLIEST_BY_OFFSET LATEST_BY_OFFSET HISTOGRAM MAX MIN STDDEV_SAMP STDDEV_SAMPLE SUM SUM_LIST TOPK TOPKDISTINCT ATTR
        EXPLODE CUBE_EXPLODE
        """;

    [Fact]
    public void All_ksqlDB_functions_exist() =>
        Assert.Empty(
            KsqlDbFunctionNames.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)
                .Except(FunctionCatalog.Standard.Descriptions.Select(function => function.Name)));

    [Fact]
    public void Each_function_has_a_description_and_named_parameters() =>
        Assert.All(FunctionCatalog.Standard.Descriptions, function =>
        {
            Assert.EndsWith(".", function.Text, StringComparison.Ordinal);
            Assert.NotEmpty(function.Forms);
            Assert.All(function.Forms, form => Assert.DoesNotContain("", form.Names));
        });

    [Theory]
    [InlineData(100)]
    [InlineData(2047)]
    public void Few_different_values_are_counted_exactly(int count) => Assert.Equal(count, CountDistinct(count));

    [Theory]
    [InlineData(2048)]
    [InlineData(30_000)]
    [InlineData(60_000)]
    public void Many_different_values_are_estimated_within_three_percent(int count) =>
        Assert.InRange(CountDistinct(count), count * 0.97, count * 1.03);

    /// <summary>Counts each value twice.</summary>
    private static long CountDistinct(int count) =>
        DistinctCounter.Count(
            Enumerable.Range(0, count * 2)
                .Aggregate(
                    Array.Empty<byte>(), (state, number) => DistinctCounter.Add(state, $"value {number % count}")));
}
