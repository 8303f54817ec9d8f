using System.Runtime.CompilerServices;
using Akka.Event;
using Akka.Util;
using Akka.Util.Internal;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>Seeds the random numbers that .NET and Akka draw by themselves.</summary>
internal static class HiddenRandomness
{
    private static readonly string[] SharedRandomStateFields = ["_s0", "_s1", "_s2", "_s3"];

    /// <summary>
    /// Makes hash codes the same in every process, and with them the order of concurrent and immutable dictionaries.
    /// Call it first, because it invalidates the hash tables that exist.
    /// </summary>
    public static void FixHashCodes()
    {
        // Run the static initializers, which would otherwise overwrite the seeds later.
        _ = HashCode.Combine(nameof(FixHashCodes));
        StringHashSeed(null) = 1;
        CombinedHashSeed(default) = 1;
    }

    /// <summary>Seeds <see cref="Random.Shared"/> and Akka's generator for the calling thread.</summary>
    public static void SeedThreadGenerators(Random source)
    {
        // The first use creates this thread's generator.
        _ = Random.Shared.Next();
        var generator = PrivateFields.ReadStatic(Random.Shared.GetType(), "t_random");
        foreach (var name in SharedRandomStateFields)
        {
            PrivateFields.Write(generator, name, (ulong)source.NextInt64());
        }

        var akkaGenerator = (ThreadLocal<Random>)PrivateFields.ReadStatic(typeof(ThreadLocalRandom), "_rng");
        akkaGenerator.Value = new Random(source.Next());
    }

    /// <summary>
    /// Akka numbers one system actor by a counter of the process, and its name decides when it is stopped. Earlier runs
    /// must not change that.
    /// </summary>
    public static void ResetActorNames() =>
        ((AtomicCounter)PrivateFields.ReadStatic(typeof(EventStream), "UnsubscribersCounter")).GetAndSet(0);

    [UnsafeAccessor(UnsafeAccessorKind.StaticField, Name = "<DefaultSeed>k__BackingField")]
    private static extern ref ulong StringHashSeed(
        [UnsafeAccessorType("System.Marvin, System.Private.CoreLib")] object? declaringType);

    [UnsafeAccessor(UnsafeAccessorKind.StaticField, Name = "s_seed")]
    private static extern ref uint CombinedHashSeed(HashCode declaringType);
}
