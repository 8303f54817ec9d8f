using Milena.Metadata.Controller;
using Milena.Settings;

namespace Milena.Broker.Tests.Metadata.Controller;

internal static class Decisions
{
    /// <summary>Creates a controller context with deterministic random numbers and ids.</summary>
    public static ControllerContext Context(StaticSettings? settings = null)
    {
        var random = new Random(1);
        return new ControllerContext(settings ?? StaticSettings.Defaults, random, () =>
        {
            var bytes = new byte[16];
            random.NextBytes(bytes);
            return new Guid(bytes);
        });
    }
}
