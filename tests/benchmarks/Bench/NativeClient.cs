using System.Runtime.InteropServices;
using Confluent.Kafka;

namespace Milena.Bench;

/// <summary>Ensures that Confluent.Kafka loads the librdkafka from its NuGet package.</summary>
internal static class NativeClient
{
    private static int _isLoaded;

    // The package's preferred native build needs a libsasl2 that some distributions lack. By default the loader then
    // prefers the system's librdkafka to the package's fallback build. The system's version may be years older, which
    // would distort the results.
    public static void Load()
    {
        if (Interlocked.Exchange(ref _isLoaded, 1) == 1)
        {
            return;
        }

        var native = Path.Combine(AppContext.BaseDirectory, "runtimes", "linux-x64", "native");
        if (OperatingSystem.IsLinux()
            && Directory.Exists(native)
            && !NativeLibrary.TryLoad(Path.Combine(native, "librdkafka.so"), out _))
        {
            var fallbackPath = Path.Combine(native, "centos8-librdkafka.so");
            NativeLibrary.SetDllImportResolver(
                typeof(Library).Assembly, (name, _, _) => name == "librdkafka" ? NativeLibrary.Load(fallbackPath) : 0);
        }
    }
}
