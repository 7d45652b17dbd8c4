package downloads

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// maxCertificates bounds the certificates in memory, because a client can invent hosts.
const maxCertificates = 1000

// authority is the certificate authority of a cache, with the certificates that it has signed in this process.
type authority struct {
	root tls.Certificate

	mu     sync.Mutex
	signed map[string]*tls.Certificate
}

// loadAuthority reads the authority in a folder, and makes it if there is none.
func loadAuthority(dir string) (*authority, error) {
	path := filepath.Join(dir, "authority.pem")
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		if err := writeAuthority(path); err != nil {
			return nil, err
		}
	}
	root, err := tls.LoadX509KeyPair(path, path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w. Delete the file to get a new one", path, err)
	}
	return &authority{root: root, signed: map[string]*tls.Certificate{}}, nil
}

// writeAuthority writes a new certificate and its key, unless another process is faster.
func writeAuthority(path string) error {
	text, err := newAuthority()
	if err != nil {
		return err
	}
	file, err := os.CreateTemp(filepath.Dir(path), "authority") // only its owner can read it
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	err = errors.Join(err, file.Sync(), file.Close())
	if err == nil {
		err = os.Link(file.Name(), path)
	}
	if errors.Is(err, fs.ErrExist) {
		err = nil
	}
	return errors.Join(err, os.Remove(file.Name()))
}

func newAuthority() ([]byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "focus downloads " + rand.Text()},
		NotBefore: time.Now().AddDate(-1, 0, 0), NotAfter: time.Now().AddDate(20, 0, 0),
		KeyUsage: x509.KeyUsageCertSign, IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
	}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	return append(certificatePEM(certificate), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...), err
}

func certificatePEM(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// Fetch implements goproxy.CertStorage.
func (a *authority) Fetch(host string, sign func() (*tls.Certificate, error)) (*tls.Certificate, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if certificate := a.signed[host]; certificate != nil {
		return certificate, nil
	}
	if len(a.signed) >= maxCertificates {
		clear(a.signed)
	}
	certificate, err := sign()
	a.signed[host] = certificate
	return certificate, err
}
