using System.Text;
using Milena.Metrics;

namespace Milena.Foundation.Tests.Metrics;

public sealed class MetricsPageTests
{
    [Fact]
    public void Metrics_are_written_in_Prometheus_format_with_help_and_labels_escaped()
    {
        var text = new MetricsText();
        text.Gauge("lag", "Two\nlines \\ here.")
            .Add(1.5, ("group", "a\"b\\c\nd{}"), ("topic", "é"))
            .Add(double.PositiveInfinity);
        text.Counter("sum", "All.").Add(12345678901234);
        text.Summary("time", "Long.").Add(3, ("quantile", "0.5")).AddTo("_sum", 7).AddTo("_count", 2);
        Assert.Equal(
            """
            # HELP lag Two\nlines \\ here.
            # TYPE lag gauge
            lag{group="a\"b\\c\nd{}",topic="é"} 1.5
            lag +Inf
            # HELP sum All.
            # TYPE sum counter
            sum 12345678901234
            # HELP time Long.
            # TYPE time summary
            time{quantile="0.5"} 3
            time_sum 7
            time_count 2

            """,
            Encoding.UTF8.GetString(text.Written.Span));
    }
}
