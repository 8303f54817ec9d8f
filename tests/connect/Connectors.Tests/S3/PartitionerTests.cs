using Milena.Connect.Api;
using Milena.Connectors.S3;
using Milena.Patterns;

namespace Milena.Connectors.Tests.S3;

public sealed class PartitionerTests
{
    private static readonly DateTimeOffset Evening = new(2026, 3, 7, 21, 5, 9, 123, TimeSpan.Zero);

    [Theory]
    [InlineData("'year'=YYYY/'month'=MM/'day'=dd/'hour'=HH", "year=2026/month=03/day=07/hour=21")]
    [InlineData("yyyy-MM-dd_HH.mm.ss.SSS", "2026-03-07_21.05.09.123")]
    [InlineData("yy/M/d/h a", "26/3/7/9 PM")]
    [InlineData("EEE d MMM, EEEE MMMM", "Sat 7 Mar, Saturday March")]
    [InlineData("xxxx-'W'ww-e D", "2026-W10-6 66")]
    [InlineData("'it''s' '' Z ZZ", "it's ' +0000 +00:00")]
    public void Patterns_mean_what_they_mean_in_Joda_Time(string pattern, string expected) =>
        Assert.Equal(expected, new DatePattern(pattern, DateDialect.Joda).Format(Evening));

    [Theory]
    [InlineData("path.format", "year=YYYY", "quotes")]
    [InlineData("path.format", "'year", "not closed")]
    [InlineData("timezone", "Mars/Olympus", "no such time zone")]
    [InlineData("partitioner.class", "com.example.MyPartitioner", "FieldPartitioner")]
    [InlineData("s3.part.size", "1000", "at least 5242880")]
    [InlineData("format.class", "com.example.OrcFormat", "ParquetFormat")]
    public void A_wrong_setting_is_refused_with_its_cause(string name, string value, string cause) =>
        Assert.Contains(
            cause, Assert.Throws<ConfigException>(() => Configure((name, value))).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("HourlyPartitioner", "UTC", "year=2026/month=03/day=07/hour=21")]
    [InlineData("HourlyPartitioner", "America/New_York", "year=2026/month=03/day=07/hour=16")]
    [InlineData("DailyPartitioner", "+05:30", "year=2026/month=03/day=08")]
    public void Time_is_that_of_the_zone(string partitioner, string zone, string expected) =>
        Assert.Equal(
            expected,
            FolderOf(
                Records.Plain(0),
                ("partitioner.class", $"io.confluent.connect.storage.partitioner.{partitioner}"),
                ("timezone", zone)));

    [Fact]
    public void A_duration_gathers_what_the_pattern_would_tell_apart() =>
        Assert.Equal(
            "21-00",
            FolderOf(
                Records.Plain(0),
                ("partitioner.class", "TimeBasedPartitioner"),
                ("path.format", "HH-mm/"),
                ("partition.duration.ms", "600000")));

    [Theory]
    [InlineData("city", "city=Rome")]
    [InlineData("city,id", "city=Rome/id=4")]
    [InlineData("home.zip", "home.zip=9")]
    [InlineData("nothing", "nothing=null")]
    public void Fields_make_folders(string fields, string expected) => Assert.Equal(
        expected,
        FolderOf(
            Records.Plain(4, ("city", "Rome"), ("home", new Dictionary<object, object?> { ["zip"] = 9L })),
            ("partitioner.class", "FieldPartitioner"),
            ("partition.field.name", fields)));

    [Fact]
    public void A_field_that_the_schema_does_not_have_is_named() => Assert.Contains(
        "no field 'town'. It has id, city",
        Assert.Throws<DataException>(
            () => FolderOf(
                Records.WithSchema(0),
                ("partitioner.class", "FieldPartitioner"),
                ("partition.field.name", "town"))).Message,
        StringComparison.Ordinal);

    [Theory]
    [InlineData(1772917509123L)]
    [InlineData("1772917509123")]
    [InlineData("2026-03-07T21:05:09.123Z")]
    [InlineData("2026-03-07T23:05:09.123+02:00")]
    public void The_time_of_a_field_is_read_in_every_usual_form(object value) =>
        Assert.Equal(
            Evening, new RecordClock(TimeSource.RecordField, "at").GetTime(Records.Plain(0, ("at", value)), default));

    [Theory]
    [InlineData("yesterday")]
    [InlineData("03/04/2026 10:00")]
    [InlineData(long.MaxValue)]
    [InlineData(null)]
    [InlineData(true)]
    public void What_is_no_time_is_refused(object? value) =>
        Assert.Throws<DataException>(
            () => new RecordClock(TimeSource.RecordField, "at").GetTime(Records.Plain(0, ("at", value)), default));

    [Fact]
    public void A_date_beyond_the_year_9999_is_not_taken_for_milliseconds()
    {
        var schema = Schema.OfStruct("Far", new Field("at", LogicalTypes.DateSchema));
        var record = Records.Of(0, schema, new Struct(schema) { ["at"] = 6_585_322 });

        Assert.Throws<DataException>(() => new RecordClock(TimeSource.RecordField, "at").GetTime(record, default));
    }

    [Theory]
    [InlineData("..")]
    [InlineData("a/../b")]
    [InlineData("line\nbreak")]
    public void No_value_leads_out_of_its_folder(string value) => Assert.Throws<DataException>(() => NameOf(value));

    [Fact]
    public void A_name_longer_than_stores_take_is_refused() =>
        Assert.Contains(
            "1024 bytes",
            Assert.Throws<DataException>(() => NameOf(new string('é', 600))).Message,
            StringComparison.Ordinal);

    private static string NameOf(string value) =>
        new ObjectNames(Configure()).GetObjectName(Records.Plain(0), $"topics/orders/{value}", 0);

    private static string FolderOf(SinkRecord record, params (string Name, string Value)[] settings) =>
        FolderPartitioner.From(Configure(settings)).FolderOf(record, Evening);

    private static ConfigValues Configure(params (string Name, string Value)[] settings) =>
        new S3SinkConnector().Config.Parse(settings.Append(("s3.bucket.name", "lake"))
            .ToDictionary(setting => setting.Item1, setting => (string?)setting.Item2));
}
