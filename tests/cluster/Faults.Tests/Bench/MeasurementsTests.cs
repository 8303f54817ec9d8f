using Milena.Bench;
using Milena.Bench.Compare;

namespace Milena.Faults.Tests.Bench;

public sealed class MeasurementsTests
{
    [Theory]
    [InlineData(new double[0], null, null)]
    [InlineData(new[] { 7.0 }, 7.0, null)]
    [InlineData(new[] { 0.0, 0, 1 }, 0.0, null)]
    [InlineData(new[] { 90.0, 10, 20 }, 20.0, 4.0)]
    [InlineData(new[] { 60.0, 10, 30, 20 }, 25.0, 2.0)]
    public void Median_and_spread_use_only_the_samples_of_the_same_row_unit_and_system(
        double[] rounds, double? median, double? spread)
    {
        var measurements = new Measurements();
        measurements.AddSample("other", "MB/s", "milena", 1000);
        measurements.AddSample("fetch", "p99 ms", "milena", 1000);
        measurements.AddSample("fetch", "MB/s", "kafka", 1000);
        Array.ForEach(rounds, value => measurements.AddSample("fetch", "MB/s", "milena", value));

        Assert.Equal(median, measurements.FindMedian("fetch", "MB/s", "milena"));
        Assert.Equal(spread, measurements.FindSpread("fetch", "MB/s", "milena"));
    }

    [Theory]
    [InlineData(double.NaN)]
    [InlineData(double.PositiveInfinity)]
    [InlineData(-1)]
    public void An_impossible_value_is_an_error(double value) =>
        Assert.Throws<BenchException>(() => new Measurements().AddSample("fetch", "MB/s", "milena", value));

    [Theory]
    [InlineData(131_449, "131,000")]
    [InlineData(999.7, "1,000")]
    [InlineData(743.2, "743")]
    [InlineData(99.7, "100")]
    [InlineData(35.4, "35")]
    [InlineData(9.97, "10")]
    [InlineData(2.96, "3.0")]
    [InlineData(0.664, "0.66")]
    [InlineData(0, "0")]
    public void Figures_are_rounded_to_two_or_three_significant_digits(double value, string expected) =>
        Assert.Equal(expected, Measurements.FormatFigure(value));
}
