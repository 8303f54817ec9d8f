using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Reflection;
using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Milena.Akka.Persistence.Storage;

/// <summary>Limits Akka's JSON serializer, which creates any type that its data names, to known types.</summary>
/// <remarks>
/// The limit is in the serializer itself, because Akka's other serializers call it for the payloads that they wrap.
/// It applies only during <see cref="Restrict"/>, so remoting and other plug-ins are not affected.
/// </remarks>
internal sealed class KnownTypes(ExtendedActorSystem system, PersistenceOptions options)
{
    private static readonly Type[] AddressTypes = [typeof(IActorRef), typeof(ActorPath), typeof(Address)];

    /// <summary>The check of the payload that this thread writes or reads; null outside of one.</summary>
    [ThreadStatic]
    private static Action<Type>? _check;

    private readonly ConcurrentDictionary<Type, FrozenSet<Type>> _memberTypes = new();

    private volatile Installation? _installation;

    /// <param name="Contracts">The serializer's own resolver, which makes no check.</param>
    /// <param name="BoundTypes">The types that the configuration binds to the JSON serializer.</param>
    private sealed record Installation(Serialization Serialization, IContractResolver Contracts, List<Type> BoundTypes);

    private IContractResolver Contracts => _installation!.Contracts;

    /// <summary>Runs a synchronous call of Akka's serialization for one payload.</summary>
    /// <exception cref="SerializationException">The payload has a type that was neither added nor bound.</exception>
    public T Restrict<T>(Func<Serialization, T> serialize)
    {
        // Akka creates its serializers again whenever an extension adds settings.
        var serialization = system.Serialization;
        if (_installation?.Serialization != serialization)
        {
            _installation = new Installation(serialization, InstallResolver(serialization), ReadBoundTypes());
        }

        HashSet<FrozenSet<Type>> declared = [];
        _check = type =>
        {
            if (!IsAllowed(type, declared))
            {
                throw new SerializationException(
                    $"The type {type} was neither added to the options nor bound to a serializer. Add it or bind it. "
                    + "If you trust all writers of the topics, you can set akka-serialization = on instead.");
            }
        };
        try
        {
            return serialize(serialization);
        }
        finally
        {
            _check = null;
        }
    }

    /// <returns>The resolver that makes no check.</returns>
    private static IContractResolver InstallResolver(Serialization serialization)
    {
        // No binding names this class, so Akka returns the serializer with the given name.
        if (serialization.FindSerializerForType(typeof(KnownTypes), "json") is not NewtonSoftJsonSerializer json)
        {
            // The application has replaced the serializer with one of its choice.
            return new DefaultContractResolver();
        }

        lock (json.Settings)
        {
            if (json.Settings.ContractResolver is not CheckingResolver resolver)
            {
                resolver = new CheckingResolver(json.Settings.ContractResolver ?? new DefaultContractResolver());

                // Nested values go through serializers that Akka has made from the settings, and keeps private.
                var fields = typeof(NewtonSoftJsonSerializer).GetFields(BindingFlags.Instance | BindingFlags.NonPublic);
                foreach (var serializer in fields.Select(field => field.GetValue(json)).OfType<JsonSerializer>())
                {
                    serializer.ContractResolver = resolver;
                }

                json.Settings.ContractResolver = resolver;
            }

            return resolver.Inner;
        }
    }

    /// <summary>Akka writes them as surrogates, which are nested classes.</summary>
    private static bool IsAddress(Type type) => Array.Exists(
        AddressTypes, address => type.IsAssignableTo(address) || address.IsAssignableFrom(type.DeclaringType));

    private static bool IsStandardCollection(Type type) =>
        type.IsArray
        || (type.IsGenericType && type.Namespace is "System.Collections.Generic" or "System.Collections.Immutable");

    private List<Type> ReadBoundTypes() =>
    [
        .. system.Settings.Config.GetConfig("akka.actor.serialization-bindings").AsEnumerable()
            .Where(binding => binding.Value.GetString() == "json")
            .Select(binding => Type.GetType(binding.Key))
            .OfType<Type>()
            .Where(type => type != typeof(object)),
    ];

    /// <param name="declared">The member types of the payload's known types so far. A known type adds its own.</param>
    private bool IsAllowed(Type type, HashSet<FrozenSet<Type>> declared)
    {
        if (options.Find(type) is not null || _installation!.BoundTypes.Exists(type.IsAssignableTo))
        {
            declared.Add(_memberTypes.GetOrAdd(type, FindMemberTypes));
            return true;
        }

        if (type == typeof(object) || IsAddress(type) || declared.Any(types => types.Contains(type)))
        {
            return true;
        }

        if (IsStandardCollection(type))
        {
            var elements = type.IsArray ? [type.GetElementType()!] : type.GenericTypeArguments;
            return Array.TrueForAll(elements, element => IsAllowed(element, declared));
        }

        // An abstract type is not created. The type that stands in for it has its own check.
        return type.IsAbstract || Contracts.ResolveContract(type) is JsonPrimitiveContract or JsonLinqContract;
    }

    /// <summary>The types that a type declares for its members, directly or not.</summary>
    private FrozenSet<Type> FindMemberTypes(Type root)
    {
        HashSet<Type> found = [];
        var waiting = new Stack<Type>([root]);
        while (waiting.TryPop(out var type))
        {
            IEnumerable<Type?> members = Contracts.ResolveContract(type) switch
            {
                JsonObjectContract contract =>
                    contract.Properties.Concat(contract.CreatorParameters).Select(member => member.PropertyType),
                JsonArrayContract contract => [contract.CollectionItemType],
                JsonDictionaryContract contract => [contract.DictionaryKeyType, contract.DictionaryValueType],
                _ => [],
            };
            foreach (var member in members.Append(Nullable.GetUnderlyingType(type)).OfType<Type>().Where(found.Add))
            {
                waiting.Push(member);
            }
        }

        return found.ToFrozenSet();
    }

    /// <summary>Newtonsoft.Json asks for a type's contract before it writes or creates a value of that type.</summary>
    private sealed class CheckingResolver(IContractResolver inner) : IContractResolver
    {
        public IContractResolver Inner => inner;

        public JsonContract ResolveContract(Type type)
        {
            _check?.Invoke(type);
            return inner.ResolveContract(type);
        }
    }
}
