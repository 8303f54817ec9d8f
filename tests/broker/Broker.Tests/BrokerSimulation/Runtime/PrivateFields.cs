using System.Reflection;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>Reaches into libraries. A field that a new version has renamed fails every run, with its name.</summary>
internal static class PrivateFields
{
    public static object ReadStatic(Type type, string name) =>
        type.GetField(name, BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic)?.GetValue(null)
        ?? throw new MissingFieldException(type.FullName, name);

    public static void Write(object target, string name, object value)
    {
        var field = target.GetType().GetField(name, BindingFlags.Instance | BindingFlags.NonPublic)
            ?? throw new MissingFieldException(target.GetType().FullName, name);
        field.SetValue(target, value);
    }
}
