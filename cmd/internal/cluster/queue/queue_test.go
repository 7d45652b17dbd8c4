package queue

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nkeys"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var token = Access{Token: "right-token"}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func listen(t *testing.T, a Access) *Queue {
	q := must(Listen("127.0.0.1:0", t.TempDir(), a))
	t.Cleanup(q.Close)
	require.NoError(t, q.Create(t.Context(), time.Hour))
	return q
}

func foreign(t *testing.T, o *server.Options) string {
	o.Host = "127.0.0.1"
	o.Port = server.RANDOM_PORT
	o.NoSigs = true
	o.AuthTimeout = 60
	s := must(server.NewServer(o))
	t.Cleanup(s.Shutdown)
	require.NoError(t, start(s))
	return s.ClientURL()
}

func fileWith(t *testing.T, content []byte) string {
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, content, 0o600))
	return path
}

func TestClosedByDefault(t *testing.T) {
	q := listen(t, token)
	for _, c := range []struct {
		want string
		dial func(t *testing.T) (*Queue, error)
	}{
		{"to a secret", func(t *testing.T) (*Queue, error) { return Listen("127.0.0.1:0", t.TempDir(), Access{}) }},
		{"already in use", func(t *testing.T) (*Queue, error) {
			return Listen(strings.TrimPrefix(q.URL, "nats://"), t.TempDir(), token)
		}},
		{"with --creds", func(t *testing.T) (*Queue, error) { return Dial(q.URL, Access{}) }},
		{"refuses the token", func(t *testing.T) (*Queue, error) { return Dial(q.URL, Access{Token: "wrong"}) }},
		{"lets everybody in", func(t *testing.T) (*Queue, error) { return Dial(foreign(t, &server.Options{}), token) }},
		{"/NAME", func(t *testing.T) (*Queue, error) { return Dial(q.URL+"/a.b", token) }},
	} {
		t.Run(c.want, func(t *testing.T) {
			_, err := c.dial(t)
			assert.ErrorContains(t, err, c.want)
			assert.NotErrorIs(t, err, ErrUnreachable)
		})
	}
}

func TestTLS(t *testing.T) {
	donor := httptest.NewTLSServer(nil)
	donor.Close()
	pair := donor.TLS.Certificates[0]
	cert := fileWith(t, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]}))
	key := fileWith(t, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(pair.PrivateKey))}))
	q := listen(t, Access{Token: token.Token, Cert: cert, Key: key})
	_, err := Dial(strings.Replace(q.URL, "tls:", "nats:", 1), token)
	require.ErrorContains(t, err, "certificate")
	require.NotErrorIs(t, err, ErrUnreachable)
	trusting := must(Dial(q.URL, Access{Token: token.Token, CA: cert}))
	defer trusting.Close()
	require.NoError(t, trusting.Offer(t.Context(), "a"))
}

func TestCredentials(t *testing.T) {
	operator := must(nkeys.CreateOperator())
	account := must(nkeys.CreateAccount())
	user := must(nkeys.CreateUser())
	accounts, id := &server.MemAccResolver{}, must(account.PublicKey())
	require.NoError(t, accounts.Store(id, must(jwt.NewAccountClaims(id).Encode(operator))))
	url := foreign(t, &server.Options{TrustedKeys: []string{must(operator.PublicKey())}, AccountResolver: accounts})
	_, err := Dial(url, token)
	require.ErrorContains(t, err, "refuses")
	creds := must(jwt.FormatUserConfig(must(jwt.NewUserClaims(must(user.PublicKey())).Encode(account)), must(user.Seed())))
	q := must(Dial(url, Access{Creds: fileWith(t, creds)}))
	defer q.Close()
	require.ErrorContains(t, q.Create(t.Context(), time.Hour), "JetStream")
}

func TestAKeyHasOneTicketInItsOwnQueue(t *testing.T) {
	q, ctx := listen(t, token), t.Context()
	other := q.Beside("other")
	require.NoError(t, other.Create(ctx, time.Hour))
	require.NoError(t, other.Offer(ctx, "elsewhere"))
	for _, key := range []string{"a.>", "a.>", "b c"} {
		require.NoError(t, q.Offer(ctx, key))
	}
	taker := Taker{Queue: q}
	first, second := must(taker.Take(ctx)), must(taker.Take(ctx))
	require.Equal(t, []string{"a.>", "b c"}, []string{first.Key(), second.Key()})
	first.Finish()
	second.Return(0)
	require.Equal(t, "b c", must(taker.Take(ctx)).Key())
}

func TestAServerWithoutMemoryStorage(t *testing.T) {
	// These are the defaults of the official Helm chart.
	settings := fmt.Sprintf("authorization {token: %q}, jetstream {store_dir: %q, max_memory_store: 0, max_file_store: 10Gi}", token.Token, t.TempDir())
	q, ctx := must(Dial(foreign(t, must(server.ProcessConfigFile(fileWith(t, []byte(settings))))), token)), t.Context()
	defer q.Close()
	for range 2 { // an owner repeats both
		require.NoError(t, q.Create(ctx, time.Hour))
		require.NoError(t, q.Offer(ctx, "a"))
	}
	info := must(q.js.Stream(ctx, q.stream(tickets))).CachedInfo()
	assert.Equal(t, []any{"File", uint64(1)}, []any{info.Config.Storage.String(), info.State.Msgs})
	assert.Equal(t, "a", must((&Taker{Queue: q}).Take(ctx)).Key())
}

func TestAParcelArrivesWholeOrNotAtAll(t *testing.T) {
	q, ctx := listen(t, token), t.Context()
	want := make([]byte, 3<<20)
	must(rand.NewChaCha8([32]byte{}).Read(want))
	p := must(q.Pack(ctx, want))
	var got []byte
	require.NoError(t, q.Unpack(ctx, p, &got))
	require.Equal(t, want, got)
	q.Drop(ctx, p)
	require.Error(t, q.Unpack(ctx, p, &got))

	q.Delete(ctx)
	require.NoError(t, q.Create(ctx, time.Hour))
	must(q.Pack(ctx, make([]byte, len(want)))) // it gets the same numbers
	require.ErrorIs(t, q.Unpack(ctx, p, &got), errDamaged)
}

func TestOtherMachinesNeedTLSOrAChoice(t *testing.T) {
	for _, address := range []string{"0.0.0.0:0", ":0", "[::]:0"} {
		_, err := token.serverOptions(address, t.TempDir())
		require.ErrorIs(t, err, ErrUnencrypted, address)
		_, err = Access{Token: token.Token, Unencrypted: true}.serverOptions(address, t.TempDir())
		require.NoError(t, err, address)
	}
}
