using System.Data.Common;
using Milena.Connect.Api.Databases;
using Milena.Connect.Runtime;
using Milena.Connect.Runtime.Rest;

namespace Milena.Connect.Integration.Tests.Hub;

public sealed class DatabasePackageRemovalTests
{
    [Theory]
    [InlineData("JDBC:tape:/data/shop", false, true)]
    [InlineData("jdbc:tape:/data/shop", true, false)]
    [InlineData("jdbc:tapestry:/data/shop", false, false)]
    public void A_database_plugin_is_needed_if_the_url_uses_it_and_no_other_version_remains(
        string url, bool anotherStays, bool isNeeded)
    {
        var removed = new Plugin(PluginKind.Database, "Tape", ["Tape"], "1.0.0", typeof(Tape));
        var settings = new Dictionary<string, string?> { ["connector.class"] = "JdbcSink", ["connection.url"] = url };

        Assert.Equal(
            isNeeded,
            PackageEndpoints.DependsOnRemovedPlugins(
                settings, [removed], anotherStays ? [removed with { Version = "2.0.0" }] : []));
    }

    private sealed class Tape : DatabaseDialect
    {
        public override string Name => "Tape";

        public override IReadOnlyList<string> Schemes => ["tape"];

        public override DbProviderFactory Factory => throw new NotSupportedException();
    }
}
